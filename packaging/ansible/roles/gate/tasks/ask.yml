- name: Ask whether the next steps may be taken
  kraft_check.migration.kraft_check:
    command: gate {{ kraft_stage }}
    only: "{{ kraft_together | join(',') or kraft_node or omit }}"
    at_once: "{{ kraft_at_once }}"
    args: >-
      {{ kraft_args + kraft_gate_args + (['--without-interruption'] if kraft_without_interruption | bool else [])
         + (['--any-order'] if kraft_any_order | bool else []) + (['--snapshot', kraft_snapshot] if kraft_snapshot else [])
         + (['--accept', 'process-ended'] if kraft_has_ended | bool else []) }}
    executable: "{{ kraft_check_executable }}"
  delegate_to: "{{ kraft_check_host }}"
  become: false
  register: kraft_gate
  until: not (kraft_gate.retryable | default(false)) or kraft_needs_host | bool
  failed_when: false
  retries: "{{ kraft_retries }}"
  delay: "{{ kraft_delay }}"

# A condition in failed_when would replace the reason by its own text.
- name: Stop at a closed gate
  ansible.builtin.fail:
    msg: "{{ kraft_gate.msg | default('kraft-check has not answered.') }}"
  when:
    - kraft_gate.verdict | default(none) not in ['open', 'done']
    - not kraft_needs_host | bool
