# A failure inside a block ends it; the rescue and the handler see the files as the earlier tasks left them.
- hosts: all
  gather_facts: false
  tasks:
    - block:
        - {name: edit, lineinfile: {path: /srv/t/b, line: four}, notify: record}
        - {name: fail, command: grep -q five /srv/t/b}
        - {name: never, file: {path: /srv/t/b, state: absent}}
      rescue:
        - {name: repair, lineinfile: {path: /srv/t/b, line: five}}
  handlers:
    - {name: record, shell: cat /srv/t/b > /srv/record}
