# A change through a link outdates what is known of the target.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: before, stat: {path: /srv/t/a}}
    - {name: through the link, file: {path: /srv/t/soft, mode: "0600"}}
    - {name: after, stat: {path: /srv/t/a}, register: after}
    - {name: back, file: {path: /srv/t/a, mode: "0644"}}
    - {name: results, debug: {msg: "{{ [after.stat.mode] | to_json }}"}}
