import { expect, test } from 'vitest';
import type { RoleUse, Task } from '../../../src/engine/play.ts';
import { RoleProgress } from '../../../src/engine/tasks/role-progress.ts';

const useOf = (name: string): RoleUse => ({ name, identity: Symbol(name), allowsDuplicates: false });
const taskOf = (role: RoleUse): Task => ({ kind: 'task', role }) as Task;

test('a queued task that fails undoes the end of its role and of later ones', () => {
  const progress = new RoleProgress();
  const tasks = ['earlier', 'failing', 'later'].map((name) => {
    const role = useOf(name);
    const task = taskOf(role);
    progress.ran(task);
    progress.complete(role);
    return task;
  });
  expect(tasks.map((task) => progress.omits(task))).toEqual([true, true, true]);
  progress.failed(tasks[1]);
  expect(tasks.map((task) => progress.omits(task))).toEqual([true, false, false]);
});
