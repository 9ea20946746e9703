# unarchive restores a file that was removed.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: unpack, unarchive: {src: /srv/tree.tar, dest: /srv/t/d, remote_src: true}}
    - {name: remove, file: {path: /srv/t/d/sub/e, state: absent}}
    - {name: unpack again, unarchive: {src: /srv/tree.tar, dest: /srv/t/d, remote_src: true}}
