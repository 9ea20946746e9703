import { FAILURES } from './failures.ts';
import { HANDLERS } from './handlers.ts';
import { KEYWORDS } from './keywords.ts';
import { LOCALHOST } from './localhost.ts';
import { LOOKUPS } from './lookups.ts';
import { NOTIFICATIONS } from './notifications.ts';
import { ORDER } from './order.ts';
import type { PlaybookCases } from './playbook-case.ts';
import { PRECEDENCE } from './precedence.ts';
import { ROLES } from './roles.ts';
import { STRUCTURE } from './structure.ts';
import { TASKS } from './tasks.ts';
import { TEMPLATES } from './templates.ts';

/** All playbooks that are run with both Ansible and fleet. */
export const PLAYBOOK_CASES: PlaybookCases = {
  ...PRECEDENCE,
  ...STRUCTURE,
  ...TASKS,
  ...FAILURES,
  ...KEYWORDS,
  ...TEMPLATES,
  ...HANDLERS,
  ...LOOKUPS,
  ...ORDER,
  ...NOTIFICATIONS,
  ...ROLES,
  ...LOCALHOST,
};
