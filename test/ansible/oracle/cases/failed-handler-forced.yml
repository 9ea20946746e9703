# After a failure in flush_handlers, force_handlers runs the remaining ones.
- hosts: all
  gather_facts: false
  force_handlers: true
  tasks:
    - {name: change, command: "true", notify: [first, second]}
    - meta: flush_handlers
  handlers:
    - {name: first, command: "false"}
    - {name: second, command: touch /srv/t/second}
