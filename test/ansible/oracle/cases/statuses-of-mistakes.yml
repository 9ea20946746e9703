# A reload is no change; what does not exist is an error.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: reload, systemd: {daemon_reload: true}}
    - {name: missing program, command: no-such-program, register: program, failed_when: false}
    - {name: misspelt service, service: {name: no-such-unit, state: stopped}, ignore_errors: true}
    - {name: link to nothing, file: {src: /no/such/target, dest: /srv/link, state: link}, ignore_errors: true}
    - {name: results, debug: {msg: "{{ [program] | to_json }}"}}
