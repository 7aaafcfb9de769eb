# Nodes are compared by id, because a combined node has several names.
kraft_play_nodes: "{{ ansible_play_hosts | map('extract', hostvars, 'kraft_progress') | list }}"
kraft_pending_ids: "{{ kraft_play_nodes | selectattr('pending') | map(attribute='id') | list }}"
kraft_planned_rounds: "{{ kraft_plan.rounds | map('map', 'regex_replace', '^.*/', '') | map('list') | list }}"
# The rounds without the nodes that are finished or aren't in this play.
kraft_pending_rounds: "{{ kraft_planned_rounds | map('intersect', kraft_pending_ids) | select | list }}"
kraft_writes_file: "{{ not kraft_tries_controller | bool }}"
kraft_tried_gate: "{{ kraft_stage if kraft_writes_file else 'quorum-provisioned' }}"
kraft_only_tries: "{{ ansible_check_mode or not kraft_writes_file }}"
kraft_is_answered: "{{ kraft_only_tries | bool or not (kraft_answer.retryable | default(false)) }}"
