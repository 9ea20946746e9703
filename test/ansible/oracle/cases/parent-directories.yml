# New parent directories get the owner and the mode too.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: nested, file: {path: /srv/app/private/data, state: directory, owner: ann, mode: "0700"}}
