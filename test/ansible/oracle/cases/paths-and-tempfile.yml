# A temporary directory, the home of a user that is new, and a variable of `environment` in a path.
- hosts: all
  gather_facts: false
  tasks:
    - {name: temporary, tempfile: {state: directory, path: ~ann, suffix: .x}, register: made}
    - name: result
      debug: {msg: "{{ made | combine({'path': made.path | regex_replace('ansible[.].{8}', 'NAME')}) | to_json }}"}
    - {name: remove it, file: {path: "{{ made.path }}", state: absent}}
    - {name: new user, user: {name: bob, password_expire_warn: 3}}
    - {name: in the new home, copy: {dest: ~bob/note, content: x}}
    - {name: variable, file: {path: $PLACE/made, state: directory}, environment: {PLACE: /srv}}
