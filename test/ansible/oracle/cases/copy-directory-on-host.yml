# A slash at the end of src copies the content of the directory, once.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: prepare, shell: "mkdir -p /srv/from/empty /srv/to; echo x > /srv/from/f"}
    - {name: copy, copy: {src: /srv/from/, dest: /srv/to/, remote_src: true}}
    - {name: copy again, copy: {src: /srv/from/, dest: /srv/to/, remote_src: true}}
