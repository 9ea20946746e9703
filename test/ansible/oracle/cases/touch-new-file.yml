# state: touch creates a file.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: touch, file: {path: /srv/touched, state: touch}}
