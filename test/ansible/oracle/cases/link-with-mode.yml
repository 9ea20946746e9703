# The mode of a link task applies to the target.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: through a link, file: {path: /srv/t/soft, mode: "0600"}}
    - {name: new link, file: {src: /srv/t/b, dest: /srv/t/to-b, state: link, mode: "0600"}}
    - {name: stat, stat: {path: /srv/t/a}, register: a}
    - {name: results, debug: {msg: "{{ [a.stat.mode] | to_json }}"}}
