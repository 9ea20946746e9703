# The handlers after a failed one stay notified.
- hosts: all
  gather_facts: false
  tasks:
    - {name: change, command: "true", notify: [first, second]}
    - block:
        - meta: flush_handlers
      rescue:
        - {name: rescue, command: "true"}
  handlers:
    - {name: first, command: "false"}
    - {name: second, command: touch /srv/t/second}
