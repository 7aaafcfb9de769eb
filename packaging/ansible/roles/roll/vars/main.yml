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
kraft_is_resumable: "{{ kraft_stage == 'restart' and kraft_resume_file is truthy }}"
kraft_resume_args: "{{ ['--restarted-since', kraft_start] if kraft_is_resumable | bool and kraft_is_alone | bool else [] }}"
kraft_mark: "{{ kraft_properties }}.restarting-{{ kraft_stage.split() | first }}"
kraft_writes_file: "{{ not kraft_tries_controller | bool }}"
kraft_tried_gate: "{{ kraft_stage if kraft_writes_file else 'quorum-provisioned' }}"
kraft_only_tries: "{{ ansible_check_mode or not kraft_writes_file }}"
kraft_is_due: "{{ not kraft_is_alone | bool or kraft_gate.verdict == 'open' }}"
# A new topic can move a node to a later round. Waiting would block the hosts that come first, so the node skips this round.
kraft_may_skip_round: "{{ not kraft_is_alone | bool and not kraft_only_tries | bool and kraft_stage != 'restart' }}"
kraft_is_answered: "{{ kraft_only_tries | bool or kraft_may_skip_round | bool or not (kraft_tried.retryable | default(false)) }}"
kraft_old_pid: "{{ kraft_tried.report.server_properties.pid | default('unknown', true) }}"
kraft_next_file: "{{ kraft_properties }}.next"
# kraft-check notices an open gate sooner than the retries of Ansible would.
kraft_wait_args: [--wait, --no-hooks, --timeout, "{{ [kraft_retries | int * kraft_delay | int, 30] | max }}s"]
kraft_decisions: "{{ (['--strict'] if kraft_strict | bool else []) + (['--accept', kraft_accept] if kraft_accept else []) }}"
kraft_soak_args: >-
  {{ (['--soak', kraft_soak | string] + (['--soak-proof', kraft_soak_proof] if kraft_soak_proof else []))
     if kraft_stage == 'finalized' and kraft_soak is not none else [] }}
kraft_file_args: >-
  {{ kraft_args + kraft_decisions + (['--any-order'] if kraft_any_order | bool else [])
     + (['--without-interruption'] if kraft_without_interruption | bool and kraft_writes_file else []) }}
# The gate before the turn has read the proof of the soak period, and its receipt stands for that proof on the hosts.
kraft_soak_receipt: "{{ (kraft_gate if kraft_is_alone | bool else kraft_plan).report.soak_receipt | default('', true) }}"
# A preview restarts nothing, and has no such gate.
kraft_file_environment: "{{ {'KRAFT_CHECK_SOAK': '0'} if kraft_only_tries | bool else {'KRAFT_CHECK_SOAK_RECEIPT': kraft_soak_receipt} }}"
kraft_diagnosis: >-
  To find the cause, run this on {{ inventory_hostname }}:
  sudo kraft-check status --server-properties {{ ([kraft_properties] + kraft_args) | map('quote') | join(' ') }}
