# A job without a name is adopted, and a file goes with its last job.
- hosts: all
  gather_facts: false
  tasks:
    - {name: by hand, shell: "echo '5 * * * * true' | crontab -"}
    - {name: adopt, cron: {name: first, minute: "5", job: "true\n"}, register: adopted}
    - {name: file, cron: {name: first, job: "true", cron_file: demo, user: ann}, register: file}
    - {name: last job, cron: {name: first, cron_file: demo, state: absent}, register: removed}
    - {name: two schedules, cron: {name: second, job: "true", hour: "1", special_time: daily}, ignore_errors: true}
    - {name: results, debug: {msg: "{{ [adopted, file, removed] | to_json }}"}}
