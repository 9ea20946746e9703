# The results of commands that succeed, fail, cannot start, or are not needed.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: output, shell: "printf '\\n a\\r\\nb\\n\\n'; echo e >&2", register: output}
    - {name: unstripped, command: {argv: [printf, 'a\n\n'], strip_empty_ends: false}, register: unstripped}
    - {name: exit 127, command: sh -c 'exit 127', register: exited}
    - {name: not executable, command: /srv/t/a, register: denied}
    - {name: builtin, command: cd /srv, register: builtin}
    - {name: no directory, command: "true", args: {chdir: /srv/none}, register: lost}
    - {name: no directory for a guard, command: "true", args: {chdir: /srv/none, creates: /srv}}
    - name: variables
      command: echo $NAME ${NAME}x $UNSET '$1' ~ann/x ~nobody-at-all a~ $PPID
      environment: {NAME: a b}
      register: expanded
    - {name: as written, command: {cmd: echo $HOME ~, expand_argument_vars: false}, register: written}
    - {name: relative guard, command: touch other, args: {chdir: /srv/t, creates: "d/*"}, register: relative}
    - {name: guard in a home, command: touch demo, args: {chdir: ~ann, removes: ~/demo}, register: home}
    - {name: script, script: append.sh $HOME 'a b' > /srv/printed, register: script}
    - {name: guarded script, script: append.sh, args: {creates: /srv/t/a}, register: guarded}
    - {name: raw, raw: "echo ${BASH_VERSION:+bash}", args: {executable: /bin/bash}, register: bash}
    - name: results
      debug:
        msg: >-
          {{ [output, unstripped, exited, denied.rc, builtin.rc, lost.rc, expanded, written, relative, home, script, guarded, bash]
          | to_json }}
