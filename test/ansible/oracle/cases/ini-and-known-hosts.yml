# ini_file and known_hosts: new files, edits, a link, and their results.
- hosts: all
  gather_facts: false
  tasks:
    - name: new file
      community.general.ini_file: {path: /srv/new/a.ini, section: s, option: k, values: [a, b], mode: "0640"}
      register: created
    - name: same again
      community.general.ini_file: {path: /srv/new/a.ini, section: s, option: k, value: b, exclusive: false}
      register: kept
    - name: commented option
      community.general.ini_file: {path: /srv/t/b, option: other, value: 3, no_extra_spaces: true, backup: true}
      register: edited
    - name: replace a link
      community.general.ini_file: {path: /srv/t/soft, section: s, option: flag, allow_no_value: true}
    - name: add a key
      known_hosts: {path: /srv/hosts, name: one.invalid, key: "one.invalid ssh-ed25519 {{ key }}A"}
      register: added
    - name: replace the key
      known_hosts: {path: /srv/hosts, name: One.invalid, key: "one.invalid ssh-ed25519 {{ key }}Q"}
      register: replaced
    - name: results
      debug: {msg: "{{ [created, kept, edited, added, replaced, replaced.diff.before] | to_json }}"}
  vars:
    key: AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
