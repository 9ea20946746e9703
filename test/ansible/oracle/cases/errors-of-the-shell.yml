# The shell's own errors read as in Ansible.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: redirection, shell: echo x > /srv/none/file, register: redirected}
    - {name: program, shell: no-such-program, register: missing}
    - {name: results, debug: {msg: "{{ [redirected, missing] | to_json }}"}}
