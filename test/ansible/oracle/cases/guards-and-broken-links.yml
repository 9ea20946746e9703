# For creates, a broken link exists with command, and does not with script.
- hosts: all
  gather_facts: false
  tasks:
    - {name: command, command: touch /srv/ran, args: {creates: /srv/t/dangling}}
    - {name: command with a pattern, command: touch /srv/ran, args: {creates: /srv/t/dang*}}
    - {name: script, script: append.sh, args: {creates: /srv/t/dangling}}
    - {name: script with a relative path, script: append.sh, args: {creates: ../srv/t/dangling}}
