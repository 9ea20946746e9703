# New files get the group of a setgid directory.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: file, copy: {dest: /srv/t/shared/f, content: x, mode: "0640"}}
    - {name: directory, file: {path: /srv/t/shared/d, state: directory}}
    - {name: line, lineinfile: {path: /srv/t/shared/l, line: x, create: true, group: crew}, register: inherited}
    - {name: other group, lineinfile: {path: /srv/t/shared/o, line: x, create: true, group: root}, register: other}
    - {name: touch, file: {path: /srv/t/shared/t, state: touch, group: root}}
    - {name: directory of another group, file: {path: /srv/t/shared/r, state: directory, group: root}}
    - {name: link, file: {path: /srv/t/shared/k, src: s, state: link, follow: false, group: root}}
    - {name: results, debug: {msg: "{{ [inherited, other] | to_json }}"}}
