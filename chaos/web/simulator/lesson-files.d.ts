// The build converts chaos/lessons/*.yaml to this module. All scalars are strings, and the unit
// tests of chaos/cli/lessons.c check the keys.
declare module 'lesson-files' {
  const files: Record<string, {experiment: string; arguments?: string[]; browser?: {
    title: string; beside?: string; seed?: string; seconds?: string;
    workload?: Record<string, string>; scenario: string; question: string; outcome: string;
    choices: string[]; reasons: Record<string, string>;
  };}>;
  export default files;
}
