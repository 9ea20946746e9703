# At the end of a section, force_handlers runs no handler after a failed one.
- hosts: all
  gather_facts: false
  force_handlers: true
  pre_tasks:
    - {name: change, command: "true", notify: [first, second]}
  tasks:
    - {name: never, command: "true"}
  handlers:
    - {name: first, command: "false"}
    - {name: second, command: touch /srv/t/second}
