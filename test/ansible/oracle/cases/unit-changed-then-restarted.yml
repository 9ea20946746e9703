# daemon_reload makes the restart use the new command.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: start, systemd: {name: demo-old, state: started}}
    - {name: change, template: {src: unit.j2, dest: /etc/systemd/system/demo-old.service}, vars: {word: changed}}
    - {name: restart, systemd: {name: demo-old, state: restarted, daemon_reload: true}}
