# Bytes that are not UTF-8 survive every edit, also beside characters that are.
- hosts: all
  gather_facts: false
  tasks:
    - {name: file, shell: "printf '# caf\\351 \\303\\244 \\360\\237\\222\\200 \\355\\240\\200\\nkey=1\\n' > /srv/t/old"}
    - {name: line, lineinfile: {path: /srv/t/old, regexp: ^key=, line: key=ö}}
    - {name: again, lineinfile: {path: /srv/t/old, regexp: ^key=, line: key=ö}}
    - {name: block, blockinfile: {path: /srv/t/old, block: more, insertafter: caf}}
    - {name: replace, replace: {path: /srv/t/old, regexp: '^# (caf.) ä', replace: '; \1'}}
    - {name: crontab, shell: "printf '# caf\\351\\n' | crontab -"}
    - {name: job, cron: {name: first, job: "true"}}
    - {name: bytes, shell: crontab -l | cat - /srv/t/old | od -An -tx1, register: bytes}
    - {name: results, debug: {msg: "{{ bytes.stdout | to_json }}"}}
