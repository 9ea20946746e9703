# setup reads /etc/ansible/facts.d: INI, JSON and programs.
- hosts: all
  gather_facts: false
  tasks:
    - {name: directory, file: {path: /etc/ansible/facts.d, state: directory}}
    - {name: ini, copy: {dest: /etc/ansible/facts.d/demo.fact, content: "[DEFAULT]\nall: 1\n[disk]\n; note\nFormatted = yes\n  and more\n"}}
    - {name: facts, setup: }
    - {name: only the first time, debug: {msg: ran}, when: ansible_local.demo is not defined}
    - {name: program, copy: {dest: /etc/ansible/facts.d/run.fact, content: "#!/bin/sh\necho '[1, true]'\n", mode: "0755"}}
    - {name: only local facts, setup: {filter: ansible_local}}
    - {name: results, debug: {msg: "{{ [ansible_local, ansible_facts.ansible_local] | to_json }}"}}
