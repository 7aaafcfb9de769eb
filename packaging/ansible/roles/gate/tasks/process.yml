# Returns kraft_process. Its rc is 0 if this host has the data of the node, and no process locks it.
- name: Find out whether a process uses the log directories
  ansible.builtin.shell: |
    set -f
    has_data=false
    for directory in $(sed -nE 's/^[[:space:]]*(metadata\.)?log\.dirs?[[:space:]]*[=:]//p' "$FILE" | tr ',\r' '  '); do
      if grep -Eqsx "(broker|node)\.id=$ID" "$directory/meta.properties"; then
        has_data=true
      fi
      if [ -e "$directory/.lock" ] && grep -q ":$(stat -c %i "$directory/.lock") " /proc/locks; then
        exit 1
      fi
    done
    [ "$has_data" = true ]
  environment:
    FILE: "{{ kraft_properties }}"
    ID: "{{ kraft_node | string | split('/') | last }}"
  register: kraft_process
  changed_when: false
  failed_when: false
  check_mode: false
