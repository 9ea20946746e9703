# The unit does not exist when the play begins.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: write, template: {src: unit.j2, dest: /etc/systemd/system/demo-new.service}, vars: {word: new}}
    - {name: start, systemd: {name: demo-new, state: started, enabled: true, daemon_reload: true}}
