kraft_problems: "{{ kraft_gate.report.problems | default([]) | map(attribute='id') | list }}"
kraft_is_stopped: "{{ kraft_starts_stopped | bool and 'process-ended' in kraft_problems }}"
