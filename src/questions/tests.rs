mod shared_results;
mod tables;
