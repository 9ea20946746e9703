/** The `reason` of a `task-waiting` event for a script that is only slow. */
export const stillRunning = 'it is still running';
