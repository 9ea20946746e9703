# copy names a backup after the file that it follows a link to, lineinfile after the link.
- hosts: all
  gather_facts: false
  tasks:
    - {name: copy, copy: {dest: /srv/t/soft, content: "four\n", follow: true, backup: true}, register: copied}
    - {name: edit, lineinfile: {path: /srv/t/soft, line: five, backup: true}, register: edited}
    - {name: results, debug: {msg: "{{ [copied.backup_file, edited.backup] | to_json }}"}}
