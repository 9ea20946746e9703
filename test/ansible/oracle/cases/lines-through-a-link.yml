# Two edits of one file under two names both last.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: by the link, lineinfile: {path: /srv/t/via/c, line: two}}
    - {name: by the path, lineinfile: {path: /srv/t/d/c, line: three}}
