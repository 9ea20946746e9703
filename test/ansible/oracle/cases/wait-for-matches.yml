# search_regex applies to the greeting of a port too, and its groups are in the result.
- hosts: all
  gather_facts: false
  tasks:
    - {name: greeting, wait_for: {port: 22, search_regex: OpenSSH}, register: port}
    - {name: other greeting, wait_for: {port: 22, search_regex: Dropbear, timeout: 1}, ignore_errors: true}
    - {name: groups, wait_for: {path: /srv/t/b, search_regex: '^(?P<key>\w+)=(\d)'}, register: file}
    - {name: results, debug: {msg: "{{ [port, file] | to_json }}"}}
