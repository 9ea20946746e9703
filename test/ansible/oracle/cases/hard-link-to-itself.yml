# A file with one name is no hard link, even if src leads to it.
- hosts: all
  gather_facts: false
  tasks:
    - {name: through a directory, file: {src: /srv/t/via/c, path: /srv/t/d/c, state: hard}, ignore_errors: true}
    - {name: file, copy: {dest: /srv/t/new, content: x}}
    - {name: through a link, file: {src: /srv/t/dangling, path: /srv/t/new, state: hard}, ignore_errors: true}
    - {name: a second name, file: {src: /srv/t/soft, path: /srv/t/hard, state: hard}}
