#include "proxy/base/ci.h"

#include <stdlib.h>
#include <string.h>

/* Only a job has these variables. A developer's shell may have others, such as JENKINS_URL. */
static const char *const service_variables[] = {
    "APPVEYOR",
    "BITBUCKET_BUILD_NUMBER",
    "BUILDKITE",
    "CIRCLECI",
    "CIRRUS_CI",
    "CI_PIPELINE_NUMBER", /* Woodpecker */
    "CODEBUILD_BUILD_ID",
    "DRONE",
    "FORGEJO_ACTIONS",
    "GITEA_ACTIONS",
    "GITHUB_ACTIONS",
    "GITLAB_CI",
    "JENKINS_SERVER_COOKIE",
    "SEMAPHORE",
    "TEAMCITY_VERSION",
    "TF_BUILD", /* Azure Pipelines */
    "TRAVIS",
};

static bool is_true(const char *value)
{
    return value && *value && strcmp(value, "0") != 0 && strcasecmp(value, "false") != 0;
}

static bool has_service_variable(void)
{
    for (size_t i = 0; i < sizeof(service_variables) / sizeof(service_variables[0]); i++)
        if (is_true(getenv(service_variables[i])))
            return true;
    return false;
}

bool ci_is_set(void)
{
    const char *value = getenv("CI");
    return value && (is_true(value) || has_service_variable());
}
