# New files get the group of a setgid directory.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: file, copy: {dest: /srv/t/shared/f, content: x, mode: "0640"}}
    - {name: directory, file: {path: /srv/t/shared/d, state: directory}}
