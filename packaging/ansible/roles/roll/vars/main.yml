# Nodes are compared by id, because a combined node has several names.
kraft_play_nodes: "{{ ansible_play_hosts | map('extract', hostvars, 'kraft_progress') | list }}"
kraft_pending_ids: "{{ kraft_play_nodes | selectattr('pending') | map(attribute='id') | list }}"
kraft_play_ids: "{{ kraft_play_nodes | map(attribute='id') | list }}"
kraft_cluster_ids: "{{ kraft_status.report.nodes | map(attribute='node') | select | map('regex_replace', '^.*/', '') | list }}"
kraft_skipped_ids: "{{ kraft_cluster_ids | difference(kraft_play_ids) }}"
kraft_start: "{{ kraft_resume_file or kraft_temporary.path }}"
kraft_order_args: >-
  {{ ['--restarted-since', kraft_start] + (['--skip', kraft_skipped_ids | join(',')] if kraft_skipped_ids else [])
     + (['--leaders-back'] if kraft_leaders_back | bool else []) if kraft_stage == 'restart' else [] }}
kraft_writes_file: "{{ not kraft_tries_controller | bool }}"
kraft_tried_gate: "{{ kraft_stage if kraft_writes_file else 'quorum-provisioned' }}"
kraft_only_tries: "{{ ansible_check_mode or not kraft_writes_file }}"
kraft_is_answered: "{{ kraft_only_tries | bool or not (kraft_answer.retryable | default(false)) }}"
