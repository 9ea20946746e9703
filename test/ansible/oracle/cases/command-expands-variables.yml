# command expands variables and ~ without a shell.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: variable, command: mkdir -p $HOME/demo-a, args: {chdir: /srv}}
    - {name: tilde, command: mkdir -p ~/demo-b, args: {chdir: /srv}}
