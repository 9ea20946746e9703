# become_user is a template.
- hosts: all
  become: true
  gather_facts: false
  vars: {who: ann}
  tasks:
    - {name: in a task, shell: id -un >> /srv/t/shared/ids, become_user: "{{ who }}"}
    - become_user: "{{ who }}"
      block:
        - {name: in a block, shell: id -un >> /srv/t/shared/ids}
    - {name: reading, find: {paths: /srv/t/d}, become_user: "{{ who }}"}
    - {name: as a variable, shell: id -un >> /srv/t/shared/ids, vars: {ansible_become_user: "{{ who }}"}}
